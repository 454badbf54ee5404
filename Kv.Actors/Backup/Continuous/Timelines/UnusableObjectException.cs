namespace Kv.Actors.ContinuousBackups;

/// <summary>An object of a continuous backup is missing or damaged, or needs another key. A failure to reach the store is another exception.</summary>
/// <param name="name">The object's name within its timeline.</param>
/// <param name="url">Its location, for the message.</param>
/// <param name="reason">A sentence that begins with "it".</param>
internal sealed class UnusableObjectException(string name, string url, string reason, Exception? inner = null)
    : IOException($"{url} cannot be used: {reason}", inner)
{
    /// <summary>The object's name within its timeline.</summary>
    public string Name => name;
}
