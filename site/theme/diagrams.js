// Draws the diagrams of a page with Mermaid, which is large, and so is loaded only when a page has one.
import MERMAID from "@mermaid-js/tiny/dist/mermaid.tiny.js?url";

/** A diagram shrinks to fit, but only this far. Beyond that, it scrolls sideways. */
const SMALLEST_SCALE = 0.7;
/** Mermaid works out its other colours from these. They are the playground's. */
const LIGHT = {
  paper: "#ffffff",
  box: "#e8f0fd",
  edge: "#1d5fd1",
  ink: "#191c22",
  line: "#59616e",
  group: "#f6f7f9",
};
const DARK = {
  paper: "#14171c",
  box: "#1f2f4a",
  edge: "#7fb0ff",
  ink: "#eceff4",
  line: "#a4adbb",
  group: "#1e2229",
};

let loading;
let drawings = 0;
/** Mermaid has one configuration, so a change of colours must wait for the drawing that is under way. */
let queue = Promise.resolve();

function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = MERMAID;
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => {
      loading = undefined;
      reject(new Error(`cannot load ${MERMAID}`));
    };
    document.head.append(script);
  });
  return loading;
}

/** @type {(isDark: boolean) => object} */
function settingsFor(isDark) {
  const { paper, box, edge, ink, line, group } = isDark ? DARK : LIGHT;
  const { fontFamily } = getComputedStyle(document.body);
  return {
    startOnLoad: false,
    suppressErrorRendering: true,
    theme: "base",
    look: "classic",
    // The default, ELK, is not in the tiny build.
    layout: "dagre",
    fontFamily,
    flowchart: { minNodeWidth: 0, wrappingWidth: 340, rankSpacing: 36 },
    sequence: { mirrorActors: false, diagramMarginX: 8, actorMargin: 24, width: 110, height: 44 },
    themeVariables: {
      darkMode: isDark,
      fontFamily,
      background: paper,
      primaryColor: box,
      primaryBorderColor: edge,
      primaryTextColor: ink,
      lineColor: line,
      actorLineColor: line,
      clusterBkg: group,
      clusterBorder: line,
      titleColor: ink,
      edgeLabelBackground: paper,
      noteBkgColor: group,
      noteBorderColor: line,
      noteTextColor: ink,
      sequenceNumberColor: paper,
    },
  };
}

/** @type {(figure: HTMLElement, isDark: boolean) => Promise<void>} */
async function draw(figure, isDark) {
  const source = decodeURIComponent(figure.dataset.source);
  try {
    const mermaid = await loadMermaid();
    mermaid.initialize(settingsFor(isDark));
    drawings += 1;
    figure.innerHTML = (await mermaid.render(`diagram-${drawings}`, source)).svg;
    const picture = figure.querySelector("svg");
    picture.style.minWidth = `${picture.viewBox.baseVal.width * SMALLEST_SCALE}px`;
  } catch (error) {
    const text = document.createElement("pre");
    text.textContent = `This diagram cannot be drawn: ${error.message}\n\n${source}`;
    figure.replaceChildren(text);
  }
}

/** @type {(isDark: boolean) => void} */
export function drawDiagrams(isDark) {
  const scheme = isDark ? "dark" : "light";
  for (const figure of document.querySelectorAll(`main .diagram:not([data-scheme="${scheme}"])`)) {
    figure.dataset.scheme = scheme;
    queue = queue.then(() => draw(figure, isDark));
  }
}
