/** `/muster/v1/folder`: what this member has accepted from its folder. `muster init` compares that with its own files. */

import type { FastifyInstance } from 'fastify'
import { FOR_ANYONE, FOR_ROOT } from '../routing/declarations.ts'
import { errorResponses, responseOf } from '../routing/schema.ts'

export const FOLDER_GENERATION_PATH = '/muster/v1/folder/generation'

export interface FolderPort {
  /** Holds no secret. */
  getIdentity(): Promise<object>
  /** Holds no private key. */
  getContents(): object
}

const GENERATION = {
  tags: ['members'],
  operationId: 'getFolderGeneration',
  summary: "Tell the generation of this member's folder",
  response: { 200: responseOf('The folder that the member has accepted.', ['FolderGeneration']) },
}

const CONTENTS = {
  tags: ['members'],
  operationId: 'getFolder',
  summary: "Read this member's folder, without its keys",
  response: { 200: responseOf('The accepted files.', ['Folder']), ...errorResponses('Refusal', 401) },
}

export async function folderRoutes(app: FastifyInstance, { folder }: { readonly folder: FolderPort }): Promise<void> {
  // An old copy of the admin folder has no valid login, and must still learn that it is old.
  app.get(FOLDER_GENERATION_PATH, { ...FOR_ANYONE, schema: GENERATION }, () => folder.getIdentity())
  app.get('/muster/v1/folder', { ...FOR_ROOT, schema: CONTENTS }, async () => folder.getContents())
}
