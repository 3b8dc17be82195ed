// In place of database.js, for an application whose database is `synod sql serve`. Only one process migrates.
import { connectDatabase } from "synod/database";

const urls = ["http://127.0.0.1:7021", "http://127.0.0.1:7022", "http://127.0.0.1:7023"];
export const id = Number(process.argv[2]);
export const database = {
  ...connectDatabase({ urls, authToken: process.env.SYNOD_TOKEN, fileName: "synod" }),
  exclusively: (work) => work(),
};
