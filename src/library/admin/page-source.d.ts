// `scripts/embed-status-page.js` writes this module, from `src/status-page/`.

/** The whole page, as one HTML file. */
export declare const STATUS_PAGE: string;
