// Turns what etcdctl prints into what `synod` prints, where `synod` keeps the layout of etcdctl 3.4 because scripts
// parse it. docs/etcd-server/differences.md names these differences.

/** Of `endpoint status`: storage version, in use, percentage not in use, quota, and two about downgrades. */
const LATER_COLUMNS = [3, 5, 6, 7, 14, 15];

function withoutLaterColumns(line: string): string {
  const without = (cells: string[]): string[] => cells.filter((_, i) => !LATER_COLUMNS.includes(i));
  const [border = ""] = /^[+|]/.exec(line) ?? [];
  if (border === "") return without(line.split(", ")).join(", ");
  return border + without(line.slice(1).split(border)).join(border);
}

export function withAsciiBorders(output: string): string {
  return output
    .replace(/[┌┬┐├┼┤└┴┘]/g, "+")
    .replaceAll("─", "-")
    .replaceAll("│", "|");
}

export function inEarlierLayout(args: readonly string[], output: string): string {
  const line = args.join(" ");
  if (/^endpoint status .*(simple|table)$/.test(line)) {
    return withAsciiBorders(output).split("\n").map(withoutLaterColumns).join("\n");
  }
  return output
    .replaceAll('"response_range"', '"ResponseRange"')
    .replaceAll('"response_put"', '"ResponsePut"')
    .replaceAll('"response_delete_range"', '"ResponseDeleteRange"');
}
