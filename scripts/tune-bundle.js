// Rewrites a bundle into code that V8 runs faster. Lines stay where they are, and the names are still recognizable.
//
// V8's first optimizing compiler, whose code a server runs most of the time, has no fast path for assigning to a
// private field, so `#name` becomes the ordinary property `$name`. Such properties can be enumerated: the program must
// not serialize an instance of a class with private fields. Also, esbuild declares constants and classes with `var`,
// which keeps V8 from treating them as constants.
import { parseSync, Visitor } from "oxc-parser";

export function tuneBundle(name, text) {
  const { program, errors } = parseSync(name, text, { sourceType: "module" });
  if (errors.length > 0) throw new Error(`${name} cannot be parsed: ${errors[0].message}`);
  const edits = [
    ...replaceablePrivateNames(program).map(({ start }) => ({ start, before: "#", after: "$" })),
    ...constantDeclarations(program).map(({ start }) => ({ start, before: "var", after: "const" })),
  ];
  let tuned = "";
  let done = 0;
  for (const { start, before, after } of edits.sort((a, b) => a.start - b.start)) {
    tuned += text.slice(done, start) + after;
    done = start + before.length;
  }
  return tuned + text.slice(done);
}

/**
 * A class is left alone if its names might collide with those of another class, because it extends one or they are
 * nested, or if it tests for a name with `in`.
 */
function replaceablePrivateNames(program) {
  const found = [];
  let depth = 0;
  let names = [];
  let isSimple = true;
  const enter = ({ superClass }) => {
    isSimple = depth === 0 && superClass === null;
    depth += 1;
  };
  const leave = () => {
    depth -= 1;
    if (isSimple) found.push(...names);
    names = [];
  };
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    "ClassDeclaration:exit": leave,
    "ClassExpression:exit": leave,
    PrivateIdentifier: (node) => names.push(node),
    BinaryExpression: ({ left }) => {
      if (left.type === "PrivateIdentifier") isSimple = false;
    },
  }).visit(program);
  return found;
}

/** Top-level `var` declarations with values, if nothing of the same name is assigned to anywhere in the bundle. */
function constantDeclarations(program) {
  const assigned = new Set();
  const names = new Visitor({ Identifier: ({ name }) => assigned.add(name) });
  const note = (target) => {
    if (target.type !== "MemberExpression") names.visit({ type: "Program", body: [target] });
  };
  new Visitor({
    AssignmentExpression: ({ left }) => note(left),
    UpdateExpression: ({ argument }) => note(argument),
    ForInStatement: ({ left }) => note(left),
    ForOfStatement: ({ left }) => note(left),
  }).visit(program);
  const isConstant = ({ id, init }) => id.type === "Identifier" && init !== null && !assigned.has(id.name);
  return program.body.filter(({ kind, declarations }) => kind === "var" && declarations.every(isConstant));
}
