namespace Kv.Actors.Clustering;

/// <summary>The store refuses a node's request until an operator acts: an alarm is active, or the user lacks a permission.</summary>
internal sealed class StoreRefusedException(string message, Exception? cause = null) : IOException(message, cause);
