using System.Runtime.InteropServices;
using Kv.Persistence.Io;

namespace Kv.Persistence.Tests.Io;

public sealed class DiskErrorsTests
{
    [Theory]
    [InlineData("LINUX", 28u, true, false)]                // ENOSPC
    [InlineData("LINUX", 122u, true, false)]               // EDQUOT
    [InlineData("LINUX", 112u, false, false)]              // EHOSTDOWN
    [InlineData("LINUX", 11u, false, true)]                // EWOULDBLOCK
    [InlineData("LINUX", 35u, false, false)]               // EDEADLK
    [InlineData("OSX", 28u, true, false)]                  // ENOSPC
    [InlineData("OSX", 69u, true, false)]                  // EDQUOT
    [InlineData("OSX", 35u, false, true)]                  // EWOULDBLOCK
    [InlineData("OSX", 11u, false, false)]                 // EDEADLK
    [InlineData("WINDOWS", 0x80070070u, true, false)]      // ERROR_DISK_FULL
    [InlineData("WINDOWS", 0x80070027u, true, false)]      // ERROR_HANDLE_DISK_FULL
    [InlineData("WINDOWS", 0x8007007Au, false, false)]     // ERROR_INSUFFICIENT_BUFFER
    [InlineData("WINDOWS", 0x80070020u, false, true)]      // ERROR_SHARING_VIOLATION
    [InlineData("WINDOWS", 0x80070035u, false, false)]     // ERROR_BAD_NETPATH
    public void Error_codes_are_interpreted_for_their_operating_system(string system, uint code, bool isFull, bool isLocked)
    {
        var errors = new DiskErrors(OSPlatform.Create(system));
        Assert.Equal((isFull, isLocked), (errors.IsFull((int)code), errors.IsLocked((int)code)));
    }
}
