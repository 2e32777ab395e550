// What each operation does, in words that follow the name of its user.

/** @type {Record<string, string>} */
export const operations = {
  addEvent: 'saves an event',
  removeEvent: 'removes an event',
  bookEvent: 'books a seat',
  cancelEvent: 'cancels a booking',
  swapEvent: 'swaps seats',
  addType: 'saves an event type',
  holdSeat: 'holds a seat',
  releaseHold: 'releases a hold',
  joinWaitlist: 'joins a waiting list',
  leaveWaitlist: 'leaves a waiting list',
  putOrder: 'saves an order',
  cancelOrder: 'cancels an order',
  cancelTicket: 'cancels a ticket',
  checkIn: 'checks a ticket in',
  undoCheckIn: 'undoes a check-in',
  checkOut: 'checks a guest out',
  replaceTicket: 'replaces a ticket',
  reseatTicket: 'moves a guest to another seat',
  setTicketType: 'changes the type of a ticket',
  putPlan: 'saves a seating plan',
  removePlan: 'removes a seating plan',
};
