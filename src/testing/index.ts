// `synod/testing`: a simulated cluster for tests of your own state machine or objects.

export { type SimulateObjectsOptions, type SimulateOptions, simulate } from "./simulate.js";
export type { ObjectCommand, ObjectStates, SimulatedObjects } from "./simulated-objects.js";
export type { CommandOf, MakeMachine, QueryOf, SomeMachine, StateOf } from "./some-machine.js";
export type { Jump, Step } from "./steps.js";
export {
  type ObjectCluster,
  type ObjectClusterOptions,
  type TestCluster,
  type TestClusterOptions,
  testCluster,
} from "./test-cluster.js";
