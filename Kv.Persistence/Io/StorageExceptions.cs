namespace Kv.Persistence.Io;

/// <summary>Base class of storage failures, each of which ends the node.</summary>
public abstract class StorageException : IOException
{
    private protected StorageException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }
}

/// <summary>Thrown when the device or the quota has no space left.</summary>
public sealed class DiskFullException : StorageException
{
    /// <summary>Creates the exception for a file that could not be written.</summary>
    public DiskFullException(string path, Exception? inner = null)
        : this(path, advice: "", inner)
    {
    }

    /// <summary>Creates the exception with further text at the end of its message.</summary>
    internal DiskFullException(string path, string advice, Exception? inner)
        : base($"no space left on the device that holds {path}: free some space, then start again{advice}", inner) => Path = path;

    /// <summary>Path of the file that could not be written.</summary>
    public string Path { get; }
}

/// <summary>Thrown when another process uses the directory.</summary>
/// <param name="path">The lock file.</param>
/// <param name="holder">The id of the process that holds the lock; 0 if it is unknown, for example because it runs in another container.</param>
/// <param name="inner">What the system reported.</param>
public sealed class DiskLockedException(string path, int holder = 0, Exception? inner = null)
    : StorageException($"{path} is locked: another process is using this directory{(holder == 0 ? "" : $" (process {holder})")}", inner)
{
    /// <summary>Path of the lock file.</summary>
    public string Path { get; } = path;
}

/// <summary>Thrown for a directory with foreign content: etcd's files, another format, or another version.</summary>
public sealed class ForeignDirectoryException(string path, string reason)
    : StorageException($"{path} is not a data directory of this version: {reason}")
{
    /// <summary>Path of the directory or file that shows it.</summary>
    public string Path { get; } = path;
}

/// <summary>Thrown for content that differs from what was written: a wrong checksum, a missing or shortened file.</summary>
public sealed class DamagedFileException(string file, long offset, string reason, Exception? inner = null)
    : StorageException($"{file} is damaged at offset {offset}: {reason}", inner)
{
    /// <summary>Path of the damaged file.</summary>
    public string File { get; } = file;

    /// <summary>Offset in bytes of the first record or page that cannot be trusted.</summary>
    public long Offset { get; } = offset;

    /// <summary>The same as <see cref="File"/>, under the name that the other storage exceptions use.</summary>
    internal string Path => File;

    /// <summary>The description of the damage, without file and offset.</summary>
    internal string Reason { get; } = reason;
}

/// <summary>Thrown by a log after a failed write or sync, as it accepts no more writes. <see cref="Exception.InnerException"/> is that failure.</summary>
public sealed class LogFailedException(string directory, Exception cause)
    : StorageException($"the log in {directory} has failed and accepts no more records: {cause?.Message}", cause)
{
}

/// <summary>Thrown when a directory that should hold a log has none: it was lost, or its file system is not mounted.</summary>
public sealed class MissingLogException(string directory, Guid log)
    : StorageException($"{directory} does not hold this member's log ({log}): it is empty, or was just created")
{
    /// <summary>Path of the directory.</summary>
    public string Directory { get; } = directory;
}

/// <summary>Thrown when parts of a member's state (identity, log, checkpoints) are missing, or do not belong together.</summary>
/// <param name="what">The missing part.</param>
/// <param name="dataDir">The member's data directory.</param>
/// <param name="walDir">The log's directory; null where it is in the data directory.</param>
/// <param name="inner">The error that revealed it.</param>
public sealed class LostStateException(string what, string dataDir, string? walDir = null, Exception? inner = null)
    : StorageException(
        $"{what}. This member's data is incomplete, so it would lose acknowledged writes: mount or restore the missing part. If that part is lost, "
        + "save the remaining data, which may be the only copy: "
        + $"{RecoveryAdvice.Save(dataDir, walDir)}. Then, if the other members of the cluster are serving, replace this member: "
        + $"{RecoveryAdvice.Replace(dataDir, walDir)}. If it is the only member, restore the saved file: "
        + $"{RecoveryAdvice.RestoreSaved(dataDir, walDir)}. "
        + "If it has a checkpoint, you can instead start it once with --force-new-cluster, which loses all writes after that checkpoint", inner)
{
    /// <summary>The missing part, without advice on what to do about it.</summary>
    public string What { get; } = what;
}
