// `synod/testing`: a simulated cluster for tests of your own state machine.

export { type SimulateOptions, simulate } from "./simulate.js";
export type { CommandOf, MakeMachine, QueryOf, SomeMachine, StateOf } from "./some-machine.js";
export type { Step } from "./steps.js";
export { type TestCluster, type TestClusterOptions, testCluster } from "./test-cluster.js";
