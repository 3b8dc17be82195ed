// `synod completion`. The scripts know no commands or flags: they ask `synod __complete WORD...`, so they never get out
// of date. Where that offers nothing, they complete file names.
import { Command, type Option } from "commander";
import { FORMATS } from "./etcd/print/formats.js";

const BASH = `_synod() {
  local words=() candidate line=\${COMP_LINE:0:COMP_POINT}
  read -ra words <<<"$line"
  [[ $line == *[[:space:]] ]] && words+=("")
  COMPREPLY=()
  while IFS=$'\\t' read -r candidate _; do
    [[ $COMP_WORDBREAKS == *=* ]] && candidate=\${candidate#*=}
    COMPREPLY+=("$candidate")
  done < <("\${1/#\\~/$HOME}" __complete "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _synod synod`;

const ZSH = `#compdef synod
_synod() {
  local -a candidates
  candidates=(\${(f)"$(\${~words[1]} __complete "\${(@)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  if (( $#candidates )); then
    candidates=("\${(@)candidates/$'\\t'/:}")
    _describe synod candidates
  else
    compset -P '--*='
    _files
  fi
}
if [[ $funcstack[1] == _synod ]]; then _synod "$@"; else compdef _synod synod; fi`;

const FISH = `function __synod_ask
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -e words[1]
    set -g __synod_candidates ($program __complete $words "$current" 2>/dev/null)
    set -q __synod_candidates[1]
end
complete -c synod -e
complete -c synod -f -n __synod_ask -a '$__synod_candidates'`;

const SHELLS = [
  { name: "bash", script: BASH, use: "add to ~/.bashrc: source <(synod completion bash)" },
  { name: "zsh", script: ZSH, use: "add to ~/.zshrc, after compinit: source <(synod completion zsh)" },
  { name: "fish", script: FISH, use: "add to ~/.config/fish/config.fish: synod completion fish | source" },
];

const VALUES: Readonly<Record<string, readonly string[]>> = {
  "--write-out": FORMATS,
  "--consistency": ["l", "s"],
  "--order": ["ASCEND", "DESCEND"],
  "--sort-by": ["CREATE", "KEY", "MODIFY", "VALUE", "VERSION"],
  "--load": ["small", "medium", "large", "xLarge"],
  "--log-level": ["debug", "info", "warn", "error"],
  "--log-format": ["json", "console"],
  "--initial-cluster-state": ["new", "existing"],
  "--auto-compaction-mode": ["periodic", "revision"],
};

export function completionCommand(): Command {
  const command = new Command("completion").usage("<shell>");
  for (const { name, script, use } of SHELLS) {
    command
      .command(name)
      .description(`Prints the script for ${name}; ${use}`)
      .action(() => console.log(script));
  }
  return command;
}

/**
 * What the last of `words` may become: a line for each candidate, with its description after a tab. `command` is the
 * one that the words before it name, and `flags` are all that it accepts.
 */
export function candidatesFor(
  words: readonly string[],
  command: Command,
  flags: readonly Option[],
): string[] {
  const [word = "", previous] = [...words].reverse();
  if (words.slice(0, -1).includes("--")) return [];
  const valueFlag = (name = "") =>
    flags.find(({ long, short, required }) => required && [long, short].includes(name));
  const joined = /^(--[\w-]+)=/.exec(word);
  const flag = valueFlag(joined?.[1] ?? previous);
  const candidates =
    flag !== undefined
      ? (VALUES[flag.long!] ?? []).map((value) => [`${joined?.[0] ?? ""}${value}`])
      : word.startsWith("-")
        ? [...flags.map(({ long, description }) => [long!, description]), ["--help", "describes the command"]]
        : command.commands.map((below) => [below.name(), below.description()]);
  return candidates.filter(([name]) => name!.startsWith(word)).map((candidate) => candidate.join("\t"));
}
