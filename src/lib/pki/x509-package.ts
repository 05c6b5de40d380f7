/** The one way to the package: whoever asks for its parts one by one gets them in another order from the build. */
import "./reflection.ts";

export * from "@peculiar/x509";
