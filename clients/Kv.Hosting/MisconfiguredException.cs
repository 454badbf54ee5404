namespace Kv.Hosting;

/// <summary>The application's settings cannot be used. Its text is a single line, because hosts print an exception in full, several times.</summary>
internal sealed class MisconfiguredException(string message) : InvalidOperationException(message)
{
    /// <inheritdoc/>
    public override string ToString() => Message;
}
