import { api } from '@/lib/api';

export const POST = (request: Request): Promise<Response> => api(request);
