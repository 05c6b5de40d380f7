export {
  exportConsulDirectory,
  importConsulDirectory,
  inspectConsulDirectory,
} from "./directory.ts";
