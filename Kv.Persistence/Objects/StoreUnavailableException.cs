namespace Kv.Persistence.Objects;

/// <summary>An object store throttles, is down, cannot be reached or has timed out. The same call may succeed later, without any change of settings.</summary>
internal sealed class StoreUnavailableException(string message, Exception? inner = null) : IOException(message, inner);
