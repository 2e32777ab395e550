// What a guest's first visit doesn't need: the forms for signing in by email, and calendar files. See loadaccount.js.

export {calendarEntry} from './visitor/calendar.js';
export {Profile} from './visitor/profile.js';
export {SignIn} from './visitor/signin.js';
