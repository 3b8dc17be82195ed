// Health. A replica can stay connected and yet be of no use: its disk hangs, or it is minutes behind. Without this
// extension, such a replica would keep leading, or be chosen as a successor, and the status would count on it.
//
// So each follower reports its health with its acknowledgements. The leader concludes how many more failures the
// cluster can survive, and tells all replicas with its heartbeats (E9). An ailing leader lets a sound replica lead
// (E10), and a leader that chooses its successor prefers one that is ready (E11). Only liveness depends on this.
import type { ReplicaId } from "../../terms/ballot.js";
import type { HealthReport, HealthSurvey, OwnHealth } from "../../terms/health.js";

export class Health {
  /** Whether heartbeats carry a survey. They do once no replica has a release that would misread it (V7). */
  sendsSurvey = false;
  /** This replica's health, according to the last `health` event. */
  own: OwnHealth = { ailment: null, hasBacklog: false };
  /** Since when `own.ailment` has been the same. */
  ailingSince = 0;
  /** At the leader: the latest report of each follower at the current ballot. */
  reports = new Map<ReplicaId, HealthReport>();
  /** The latest survey that this replica has heard from a leader, or has sent as one; null if there was none. */
  survey: HealthSurvey | null = null;
  /** When that was. */
  surveyAt = 0;

  note(survey: HealthSurvey, now: number): void {
    this.survey = survey;
    this.surveyAt = now;
  }

  copy(): Health {
    return Object.assign(new Health(), this, { reports: new Map(this.reports) });
  }
}
