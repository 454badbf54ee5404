namespace Kv.Actors.State;

/// <summary>This member has too little memory for a state. The message says how much it needs.</summary>
internal sealed class KeysDoNotFitException(string message) : Exception(message);
