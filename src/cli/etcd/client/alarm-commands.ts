// The `alarm` commands.
import type { Command } from "commander";
import {
  type AlarmMember,
  AlarmRequest,
  AlarmRequest_AlarmAction,
  type AlarmResponse,
  MaintenanceDefinition,
} from "../../../transport/proto/gen/rpc.js";
import { alarmReport } from "../print/report-printer.js";
import type { Connection } from "./connection.js";
import { commandGroup, reportCommand } from "./report-command.js";

const method = MaintenanceDefinition.methods.alarm;

const formOf = (name: string, description: string) => ({
  name,
  description,
  otherwise: `alarm ${name} command accepts no arguments`,
});

export function alarm(): Command {
  return commandGroup("alarm", [
    reportCommand(
      formOf("list", "Lists the alarms of all members"),
      () => async (to) => alarmReport(await list(to)),
    ),
    reportCommand(
      formOf("disarm", "Clears all alarms, and lists those that it has cleared"),
      () => async (to) => {
        const alarms: AlarmMember[] = [];
        for (const each of (await list(to)).alarms) {
          const request = { ...each, action: AlarmRequest_AlarmAction.DEACTIVATE };
          alarms.push(...(await to.write(MaintenanceDefinition, method, request)).alarms);
        }
        return alarmReport({ header: undefined, alarms });
      },
    ),
  ]);
}

function list(to: Connection): Promise<AlarmResponse> {
  return to.read(MaintenanceDefinition, method, AlarmRequest.fromPartial({}));
}
