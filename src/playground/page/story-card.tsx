// What has just happened, in words, with the rules of the protocol that it follows.
import { useSignal } from "@preact/signals";
import { Choice } from "./choice.js";
import { explanation } from "./diagram.js";
import { startAgain, tour } from "./guide.js";
import { isFull, isIdle, isPlaying, isRecorded, seen, shared, story, view } from "./player.js";

/** The rules of docs/internals/protocol.md, by name. The build puts them here. */
declare const PROTOCOL_RULES: Readonly<Record<string, string>>;

/** For each rule, the function that follows it, as it runs in this page and on servers. */
declare const RULE_CODE: Readonly<
  Record<string, { readonly file: string; readonly name: string; readonly text: string }>
>;

export function StoryCard() {
  const { what, why, rules, tone } = explanation.value ?? story.value;
  const opened = useSignal("");
  const rule = rules.includes(opened.value) ? opened.value : "";
  return (
    <section
      class={`story ${explanation.value === undefined ? tone : "explained"}`}
      aria-label="What happens"
    >
      <div class="said" aria-live={isPlaying.value ? "off" : "polite"}>
        <p class="what">{what}</p>
        {why !== "" && <p class="why">{why}</p>}
        {tour.value === null && seen.value === 0 && (
          <p class="idle">Press Play, or send a command to any replica.</p>
        )}
        {isIdle.value && !isRecorded.value && (
          <p class="idle">
            {isFull.value
              ? "This run is as long as it can be. Go back, or start a new one."
              : "Nothing more happens by itself. Send a command, or make something fail."}
          </p>
        )}
      </div>
      {rules.length > 0 && (
        <p class="rules">
          {rules.length === 1 ? "Rule " : "Rules "}
          {rules.map((name) => (
            <button
              key={name}
              type="button"
              aria-expanded={rule === name}
              onClick={() => {
                opened.value = rule === name ? "" : name;
              }}
            >
              {name}
            </button>
          ))}
        </p>
      )}
      {rule !== "" && <RuleText name={rule} />}
      {tour.value === null && !isRecorded.value && seen.value === 0 && <Size />}
    </section>
  );
}

const SIZES = [1, 3, 5, 7].map((size) => [size, String(size)] as const);

/** Before anything has happened, the cluster can get another size. */
function Size() {
  return (
    <Choice
      name="Replicas"
      options={SIZES}
      chosen={view.value.replicas.length}
      onChoose={(size) => startAgain(shared().setup.seed, size)}
    />
  );
}

/** The rule as in the documentation, where `words` in code are between backquotes. */
function RuleText({ name }: { readonly name: string }) {
  const parts = (PROTOCOL_RULES[name] ?? "").split("`");
  const code = RULE_CODE[name];
  return (
    <div class="rule">
      <p>
        <strong>{name}</strong>{" "}
        {parts.map((part, i) => (i % 2 === 1 ? <code key={part}>{part}</code> : part))}
      </p>
      {code !== undefined && (
        <details>
          <summary>
            The code: <code>{code.name}</code> in {code.file}
          </summary>
          <pre>{code.text}</pre>
        </details>
      )}
    </div>
  );
}
