// The cleaners that are loaded after the page.

export { cleanGif } from './photo-gif.js';
export { cleanHeif } from './photo-heif.js';
export { cleanJxl } from './photo-jxl.js';
export { cleanWebp } from './photo-webp.js';
export { cleanVideo } from './video.js';
