// How the search splits and ranks. VitePress sends these functions to the browser as text, so they use nothing outside.

/**
 * The terms under which a word is indexed and looked up: none for the words that any question has, and otherwise its
 * stem. A result is highlighted by its terms, so a stem must be the beginning of its word.
 * @type {(written: string) => string[]}
 */
const termsOf = (written) => {
  const word = written.toLowerCase();
  const fillers = [
    "a an the i my me we our you your it its this that there to of in on at for with from by and or if",
    "how what when where which why who do does did is are be can could should would will",
  ];
  if (fillers.some((line) => line.split(" ").includes(word))) return [];
  if (!/^[a-z]+$/.test(word)) return [word];
  const stem = word
    .replace(/(?<=..[^su])s$/, "")
    .replace(/(?<=...)(?:ing|ed|e)$|(?<=.{4}t)ion$/, "")
    .replace(/(?<=..)([gmnpt])\1$/, "$1");
  return [stem];
};

/** @type {import("vitepress").DefaultTheme.LocalSearchOptions} */
export const SEARCH = {
  // What is indexed: the manual, but not the files that it links to.
  _render: (source, env, md) =>
    env.relativePath.startsWith("source/") ? "" : md.render(source, { ...env, isForSearch: true }),
  detailedView: true,
  disableQueryPersistence: true,
  miniSearch: {
    options: {
      // `--data-dir` and `SQLITE_BUSY` are found as a whole, and by each of their words.
      tokenize: (text) => [
        ...(text.match(/[\p{L}\p{N}]+/gu) ?? []),
        ...(text.match(/--[a-z][a-z\d-]*|\b[a-z\d]+_\w+/gi) ?? []),
        ...(text.match(/\bback(?:s|ed|ing)? up\b/gi) ?? []).map(() => "backup"),
      ],
      processTerm: termsOf,
    },
    searchOptions: {
      tokenize: (query) =>
        query.replace(/\bback(?:ing)? up\b/gi, "backup").match(/--[a-z][a-z\d-]*|[\p{L}\p{N}_]+/gu) ?? [],
      // A question has words that its answer lacks. Sections that have more of the words still come first.
      combineWith: "OR",
      // Only the last word can be unfinished: "add a node" is not about addresses.
      prefix: (_term, index, terms) => index === terms.length - 1,
      boost: { title: 6, text: 1.5, titles: 1 },
      // A typo is forgiven in a word, but a flag or a code that differs by a letter is another one.
      fuzzy: (term) => (/^[a-z]{5,}$/.test(term) ? 1 : false),
      // Many headings have these verbs, but a question is about its other words.
      boostTerm: (term) => (["run", "use", "get", "set", "work", "need"].includes(term) ? 0.2 : 1),
      // The questions, the glossary and the guides come first: the other pages mention everything.
      boostDocument: (address, _term, { titles }) => {
        if (/\/docs\/questions\.html/.test(address)) return 2.5;
        if (/\/docs\/glossary\.html/.test(address)) return 2;
        if (/\/CHANGELOG\.html|\/docs\/#/.test(address)) return 0.1;
        if (/\/docs\/internals\/|\/CONTRIBUTING\.html/.test(address)) return 0.4;
        if (/\/docs\/(?:api\/|commands\.html)/.test(address)) return 0.5;
        // A page that is about the words is better than a section of another.
        if (titles.length === 0) return 1.6;
        // The other SQL forms have the same headings as the database.
        return /\/docs\/other-sql\//.test(address) ? 0.6 : 1;
      },
    },
  },
};
