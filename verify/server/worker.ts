// A worker of a campaign of the simulated server.
import { answerOrders } from "../pool/answer-orders.js";
import { runServer } from "./run.js";

answerOrders((seed: number) => runServer(seed));
