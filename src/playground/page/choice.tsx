// A few buttons of which at most one is pressed.

interface ChoiceProps<Option> {
  readonly name: string;
  readonly options: readonly (readonly [Option, string])[];
  /** Undefined: none, or several. */
  readonly chosen: Option | undefined;
  onChoose(option: Option): void;
}

export function Choice<Option extends string | number>(props: ChoiceProps<Option>) {
  const { name, options, chosen, onChoose } = props;
  return (
    <fieldset class="choice" name={name}>
      <legend>{name}</legend>
      {options.map(([option, text]) => (
        <button key={option} type="button" aria-pressed={option === chosen} onClick={() => onChoose(option)}>
          {text}
        </button>
      ))}
    </fieldset>
  );
}
