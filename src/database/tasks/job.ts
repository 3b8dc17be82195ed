// What an SQL worker is started for.
import type { BlockLink } from "../blocks/sharing/link.js";
import type { Inspection } from "../engine/inspection.js";
import type { SharedAccount } from "../engine/memory-budget.js";
import type { EngineSettings } from "../engine/settings.js";

export type Job =
  | {
      readonly kind: "serve";
      readonly settings: EngineSettings;
      readonly link: BlockLink;
      readonly folder: string | null;
      readonly memory: SharedAccount;
      readonly signals: Int32Array;
    }
  | { readonly kind: Inspection; readonly path: string };
