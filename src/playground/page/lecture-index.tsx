// For those who come from the lecture: each of its claims, with the tours that show it.
import { TOURS } from "../model/tours/all.js";
import { visit } from "./guide.js";

/** docs/learning.md states these claims in full. */
const TOPICS: Readonly<Record<string, string>> = {
  S1: "Discovering a chosen value",
  S2: "Proposing that value again",
  S3: "Telling every learner",
  S4: "Races among five servers",
  S5: "A replicated state machine",
  S6: "The distinguished proposer",
  S7: "Gaps after a leader crashes",
  S8: "One phase 1 for all slots",
  S9: "Why promises stay short",
  S10: "Only phase 2 for each command",
  S11: "No prepare until a rejection",
  S12: "Three roles on each server",
  S13: "Writing to disk before answering",
};

export function LectureIndex() {
  return (
    <details class="lecture">
      <summary>Know the lecture? Find a tour by topic</summary>
      <dl>
        {Object.entries(TOPICS).map(([claim, topic]) => (
          <div key={claim}>
            <dt>
              <strong>{claim}</strong> {topic}
            </dt>
            <dd>
              {TOURS.filter(({ claims }) => claims.includes(claim)).map((tour) => (
                <button key={tour.name} type="button" onClick={() => visit(tour, 0)}>
                  {tour.title}
                </button>
              ))}
            </dd>
          </div>
        ))}
      </dl>
    </details>
  );
}
