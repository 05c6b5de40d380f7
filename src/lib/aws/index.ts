export {
  type AwsCredentials,
  createVariableReader,
  readCaBundle,
  selectCredentials,
  type VariableReader,
} from "./environment.ts";
export { sdk } from "./sdk.ts";
