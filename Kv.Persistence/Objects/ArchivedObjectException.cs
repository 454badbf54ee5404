namespace Kv.Persistence.Objects;

/// <summary>An object exists, but is in an archive storage class from which it cannot be read directly.</summary>
internal sealed class ArchivedObjectException(string message, Exception? inner = null) : IOException(message, inner);
