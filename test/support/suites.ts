// Which suite a file of tests belongs to. The test runner, `npm run check` and CI all ask here.

export const TEST_SUITES = ["quick", "system", "search", "tools", "large"] as const;
export type TestSuite = (typeof TEST_SUITES)[number];

/**
 * The file's name says it, as in `x.search.test.ts`. Other files are quick, unless they are in `test/system/`. The path
 * may be that of the source or of the compiled file.
 */
export function suiteOf(path: string): TestSuite {
  const named = TEST_SUITES.find((suite) => path.includes(`.${suite}.test.`));
  return named ?? (path.includes("test/system/") ? "system" : "quick");
}
