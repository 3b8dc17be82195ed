// The state machine of the playground: a single value, small enough to stand beside each replica. `+3`, `-3` and `*3`
// calculate with it; any other command replaces it.

export const EMPTY_REGISTER = "";

export function execute(register: string, command: string): string {
  const [, operator, digits] = /^([+*-]) ?(\d{1,9})$/.exec(command.trim()) ?? [];
  if (operator === undefined) return command;
  const before = Number(register);
  const left = Number.isFinite(before) ? before : 0;
  const right = Number(digits);
  if (operator === "+") return String(left + right);
  return String(operator === "-" ? left - right : left * right);
}
