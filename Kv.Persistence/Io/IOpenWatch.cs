namespace Kv.Persistence.Io;

/// <summary>Detects that a file is opened, for example to copy it. It has no thread and must be polled.</summary>
public interface IOpenWatch : IDisposable
{
    /// <summary>Whether the file has been opened since the last call, by this process or another. Does not wait for the disk.</summary>
    bool WasOpened();
}
