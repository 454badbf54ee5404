namespace Kv.Hosting;

/// <summary>The start failed for an external reason, such as a port in use.</summary>
/// <remarks>Its text is a single line, because hosts print an exception in full, several times.</remarks>
internal sealed class StartException(string message, Exception cause) : IOException(message, cause)
{
    /// <inheritdoc/>
    public override string ToString() => Message;
}
