// What all drawings of a cluster share: the frame, a replica, the lines between replicas, and a message.
import type { ComponentChildren, ComponentProps } from "preact";
import { CARD, PILL_HEIGHT, type Placed, pillWidth, placeOf, shape } from "./places.js";

interface DrawingProps {
  readonly label: string;
  readonly children: ComponentChildren;
}

export function Drawing({ label, children }: DrawingProps) {
  const { width, height } = shape.value;
  return (
    <svg class="ring" viewBox={`0 0 ${width} ${height}`} aria-label={label}>
      {children}
    </svg>
  );
}

interface CardProps extends Omit<ComponentProps<"g">, "id" | "class"> {
  readonly class: string;
  /** Its place in the ring, from 1 on. */
  readonly id: number;
  /** What it is known by, if that is not its place. */
  readonly number?: number;
  readonly replicas: number;
  /** What the replica does, at the top right. */
  readonly task: string;
  /** Up to three rows, each with a name and a value. */
  readonly details: readonly (readonly [string, string])[];
  readonly children?: ComponentChildren;
}

export function Card({
  id,
  number = id,
  replicas,
  task,
  details,
  class: classes,
  children,
  ...rest
}: CardProps) {
  const { x, y } = placeOf(id, replicas);
  return (
    <g
      {...rest}
      class={`card ${classes}`}
      transform={`translate(${x - CARD.width / 2} ${y - CARD.height / 2})`}
    >
      <rect class="halo" x="-5" y="-5" width={CARD.width + 10} height={CARD.height + 10} rx="14" />
      <rect class="face" width={CARD.width} height={CARD.height} rx="10" />
      <text class="number" x="10" y="25">
        {number}
      </text>
      <text class="role" x={CARD.width - 10} y="22">
        {task}
      </text>
      {details.map(([name, value], i) => (
        <g key={name} transform={`translate(0 ${44 + 17.5 * i})`}>
          <text class="detail" x="10">
            {name}
          </text>
          <text class="amount" x={CARD.width - 10}>
            {value}
          </text>
        </g>
      ))}
      {children}
    </g>
  );
}

/** Everyone is connected with everyone, where links cannot be changed. */
export function Wires({ replicas }: { readonly replicas: number }) {
  const ids = Array.from({ length: replicas }, (_, i) => i + 1);
  const pairs = ids.flatMap((a) => ids.filter((b) => b > a).map((b) => [a, b] as const));
  return (
    <g>
      {pairs.map(([a, b]) => {
        const from = placeOf(a, replicas);
        const to = placeOf(b, replicas);
        return <line key={`${a}-${b}`} class="wire" x1={from.x} y1={from.y} x2={to.x} y2={to.y} />;
      })}
    </g>
  );
}

interface PillProps extends Omit<ComponentProps<"g">, "class"> {
  readonly class: string;
  readonly place: Placed;
}

/** A message on its way. */
export function Pill({ place: { x, y, label }, class: classes, ...rest }: PillProps) {
  const width = pillWidth(label);
  return (
    <g {...rest} class={`flight ${classes}`} transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}>
      <rect x={-width / 2} y={-PILL_HEIGHT / 2} width={width} height={PILL_HEIGHT} rx={PILL_HEIGHT / 2} />
      <text class="label" y="4.2">
        {label}
      </text>
    </g>
  );
}
