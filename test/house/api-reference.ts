// Writes the reference of an entry point of the package from its declarations and their comments.
import { type Declaration, ENTRY_POINTS, surfaceOf } from "./declarations.js";

const GUIDES: Readonly<Record<string, string>> = {
  synod: "[Your own state machine](../state-machines/quick-start.md)",
  "synod/client": "[The client](../etcd-server/client.md)",
  "synod/database": "[Replicated SQLite](../database/guide.md)",
  "synod/drizzle": "[Named commands with Drizzle](../other-sql/drizzle.md)",
  "synod/paxos": "[Learning Paxos](../learning.md)",
  "synod/objects": "[Replicated objects](../objects/guide.md)",
  "synod/sqlite": "[SQLite with named commands](../other-sql/named-commands.md)",
  "synod/testing": "[Testing a state machine](../state-machines/testing.md)",
};

const KINDS = [
  ["Functions", /^function /],
  ["Classes", /^(abstract )?class /],
  ["Constants", /^(const|enum) /],
  ["Types", /^(interface|type) /],
] as const;

/** Within `docs/api/`. */
export function pageOf(entryPoint: string): string {
  return `${entryPoint.replace("synod/", "")}.md`;
}

export function apiReference({ name, types }: (typeof ENTRY_POINTS)[number]): string[] {
  const surface = surfaceOf(types);
  const all = [...surface.keys()].sort();
  const groups = KINDS.map(([heading, start]) => ({
    heading,
    names: all.filter((key) => start.test(codeOf(surface.get(key)![0]!))),
  })).filter(({ names }) => names.length > 0);
  // Of headings that differ only in case, GitHub numbers the later ones.
  const order = groups.flatMap(({ names }) => names);
  const link = (key: string): string => {
    const number = order.filter((other) => other.toLowerCase() === key.toLowerCase()).indexOf(key);
    return `[\`${key}\`](#${key.toLowerCase()}${number === 0 ? "" : `-${number}`})`;
  };
  const sectionOf = (key: string): string[] => {
    const declarations = surface.get(key)!;
    const words = new Set(
      declarations.flatMap(({ text }) => text.replace(/\/\*[\s\S]*?\*\//g, "").match(/\b[A-Z]\w+/g) ?? []),
    );
    const related = all.filter((other) => other !== key && words.has(other));
    return [
      `### ${key}`,
      ...declarations.flatMap((one) => {
        const [description, ...examples] = one.comment.split("\n\n@example\n");
        return [
          description!.replace("@deprecated", "**Deprecated.**"),
          `\`\`\`ts\n${codeOf(one)}\n\`\`\``,
          ...examples.flatMap((example) => ["Example:", example]),
        ];
      }),
      related.length === 0 ? "" : `See ${related.map(link).join(", ")}.`,
    ].filter((part) => part !== "");
  };
  const others = ENTRY_POINTS.filter((other) => other.name !== name).map(
    (other) => `[\`${other.name}\`](${pageOf(other.name)})`,
  );
  return [
    `# API of ${name}`,
    `Everything that \`${name}\` exports. ${GUIDES[name]} shows how to use it.\nThe package also has ${others.join(", ")}.`,
    groups.map(({ heading, names }) => `- **${heading}:** ${names.map(link).join(", ")}`).join("\n"),
    ...groups.flatMap(({ heading, names }) => [`## ${heading}`, ...names.flatMap(sectionOf)]),
  ];
}

function codeOf({ text }: Declaration): string {
  return text
    .replace(/^export (declare )?/, "")
    .replace(/^( {4})+/gm, (indent) => indent.slice(indent.length / 2));
}
