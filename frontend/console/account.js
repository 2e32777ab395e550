// The forms for guests who sign in by email. They are loaded only when a guest needs them.

export {Profile} from './visitor/profile.js';
export {SignIn} from './visitor/signin.js';
