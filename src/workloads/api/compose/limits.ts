/** Maximum number of services, secrets and configs in an uploaded project. */
export const MAX_UPLOAD_OBJECTS = 1_000;
