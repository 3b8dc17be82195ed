// Command lines for people to copy into a POSIX shell.

export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** `synod` with these words and flags. `subject` is an argument that may look like a flag, such as a name. */
export function synodCommand(command: string, subject: string | null, flags: readonly string[] = []): string {
  const subjects = subject === null ? [] : [subject];
  const rest = subject?.startsWith("-") ? [...flags, "--", subject] : [...subjects, ...flags];
  return ["synod", command, ...rest.map(shellWord)].join(" ");
}
